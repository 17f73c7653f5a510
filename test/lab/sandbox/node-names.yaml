# Says what the sandbox does with each global, and with each export of a built-in module. node-names.test.ts fails for a name of
# Node.js that is missing here. Before you add one as harmless, check that it reaches no clock, random source, file or network, and
# nothing that the simulated processes would share.
#
# `replacedFor` names the code for which the sandbox replaces each name of a group, and the test checks that too. An owner that
# ends with # stands for the prototype of a class.

- treatment: simulated
  why: The environment answers the call.
  replacedFor: common
  names:
    'globalThis': Date clearImmediate setImmediate clearInterval clearTimeout setInterval setTimeout File sessionStorage
    'node:buffer': File
    'node:crypto': randomBytes randomFill randomFillSync randomInt randomUUID randomUUIDv7 prng pseudoRandomBytes rng
    'node:os': uptime
    'node:process': uptime hrtime
    'node:timers': setTimeout clearTimeout setImmediate clearImmediate setInterval clearInterval
    'node:timers/promises': setTimeout setImmediate setInterval
    'node:util': debounce throttle
    'AbortSignal': timeout
    'Date': now
    'Math': random
    'Temporal.Now': instant plainDateTimeISO zonedDateTimeISO plainDateISO plainTimeISO
    'Intl.DateTimeFormat#': formatToParts format
    'Event#': timeStamp
    'crypto': getRandomValues randomUUID
    'navigator.locks': request query
    'performance': mark measure now timeOrigin
    'scheduler': yield wait

- treatment: simulated
  why: The simulation waits for the computation.
  replacedFor: application
  names:
    'crypto.subtle':
      decrypt verify digest deriveKey deriveBits importKey exportKey unwrapKey getPublicKey decapsulateBits decapsulateKey
    'WebAssembly': compile instantiate

- treatment: simulated
  why: The work passes through a simulated function, a computation or a confined listener.
  names:
    'globalThis': CompressionStream DecompressionStream Blob
    'node:buffer': Blob
    'node:crypto': argon2 checkPrime diffieHellman hkdf pbkdf2 scrypt verify decapsulate getRandomValues
    'node:diagnostics_channel': channel subscribe tracingChannel unsubscribe boundedChannel Channel BoundedChannel
    'node:stream/web': CompressionStream DecompressionStream
    'node:zlib':
      Deflate Inflate Gzip Gunzip DeflateRaw InflateRaw Unzip BrotliCompress BrotliDecompress ZstdCompress ZstdDecompress deflate
      gzip deflateRaw unzip inflate gunzip inflateRaw brotliCompress brotliDecompress zstdCompress zstdDecompress createDeflate
      createInflate createDeflateRaw createInflateRaw createGzip createGunzip createUnzip createBrotliCompress
      createBrotliDecompress createZstdCompress createZstdDecompress ZipEntry ZipBuffer createZipArchive

- treatment: refused
  why: The call has an effect outside its simulated process, so an application may make it only on simulated sockets and files.
  replacedFor: application
  names:
    'globalThis': fetch WebSocket localStorage
    'node:child_process': exec execFile execFileSync execSync fork spawn spawnSync
    'node:dns':
      lookup lookupService resolve resolve4 resolve6 resolveAny resolveCaa resolveCname resolveMx resolveNaptr resolveNs
      resolvePtr resolveSoa resolveSrv resolveTlsa resolveTxt reverse
    'node:dns/promises':
      lookup lookupService resolve resolve4 resolve6 resolveAny resolveCaa resolveCname resolveMx resolveNaptr resolveNs
      resolvePtr resolveSoa resolveSrv resolveTlsa resolveTxt reverse
    'node:fs':
      appendFile appendFileSync chown chownSync chmod chmodSync copyFile copyFileSync cp cpSync createWriteStream fchown
      fchownSync fchmod fchmodSync futimes futimesSync lchown lchownSync link linkSync lutimes lutimesSync mkdir mkdirSync
      mkdtemp mkdtempSync mkdtempDisposableSync mkstemp mkstempSync open openSync rename renameSync rm rmSync rmdir rmdirSync
      symlink symlinkSync truncate truncateSync unlink unlinkSync utimes utimesSync writeFile writeFileSync lchmod lchmodSync
    'node:fs/promises':
      copyFile cp open rename truncate rm rmdir mkdir symlink link unlink chmod lchmod lchown chown utimes lutimes mkdtemp
      mkdtempDisposable mkstemp writeFile appendFile
    'node:http': get request WebSocket
    'node:http2': connect createServer createSecureServer performServerHandshake
    'node:https': get request
    'node:dgram': createSocket
    'node:inspector': open
    'node:inspector/promises': open
    'node:net': BoundSocket
    'node:os': setPriority
    'node:process': reallyExit kill exit execve abort umask chdir initgroups setgroups setegid seteuid setgid setuid
    'node:v8': writeHeapSnapshot
    'node:worker_threads': postMessageToThread Worker setEnvironmentData
    'Atomics': waitAsync
    'URL': createObjectURL
    'WebAssembly': compileStreaming instantiateStreaming
    'MessagePort#': postMessage
    'BroadcastChannel#': postMessage
    'dgram.Socket#': bind bindSync connect connectSync send addMembership addSourceSpecificMembership
    'dns.Resolver#':
      resolveAny resolve4 resolve6 resolveCaa resolveCname resolveMx resolveNs resolveTlsa resolveTxt resolveSrv resolvePtr
      resolveNaptr resolveSoa reverse resolve
    'dns.promises.Resolver#':
      resolveAny resolve4 resolve6 resolveCaa resolveCname resolveMx resolveNs resolveTlsa resolveTxt resolveSrv resolvePtr
      resolveNaptr resolveSoa reverse resolve
    'sqlite.Database#': prepare exec applyChangeset
    'process.report': writeReport
    'crypto.subtle': encrypt sign generateKey wrapKey encapsulateBits encapsulateKey

- treatment: refused
  why: The effect passes through a refused or simulated function, such as the `connect` of a socket.
  names:
    'node:buffer': resolveObjectURL
    'node:child_process': ChildProcess
    'sqlite.Database#': createTagStore
    'node:cluster': fork
    'node:fs': WriteStream FileWriteStream Utf8Stream
    'node:http': Agent ClientRequest Server createServer globalAgent
    'node:https': Agent globalAgent Server createServer
    'node:inspector': waitForDebugger
    'node:inspector/promises': waitForDebugger
    'node:net': connect createConnection createServer Server Socket Stream
    'node:tls': TLSSocket Server createServer connect
    'node:zlib': ZipFile
    'dgram.Socket#': sendto

- treatment: refused
  why: The call only reads, but ends in real time. The async hook fails an application for it.
  names:
    'node:fs':
      access createReadStream exists fstat glob lstat openAsBlob readdir readFile readlink realpath stat statfs watch watchFile
      ReadStream FileReadStream Dir opendir
    'node:fs/promises': access glob opendir readdir readlink lstat stat statfs realpath readFile watch
    'node:zlib': zipFiles

- treatment: refused
  why: The value differs between servers, so replayed code may not use it. Other code may, and gets the real value.
  replacedFor: replayed
  names:
    'node:crypto':
      createDiffieHellman generatePrime generatePrimeSync generateKeyPair generateKeyPairSync generateKey generateKeySync
      publicEncrypt sign encapsulate
    'node:fs':
      accessSync existsSync fstatSync globSync lstatSync openAsBlobSync readdirSync readFileSync readlinkSync realpathSync
      statSync statfsSync opendirSync
    'node:os':
      arch availableParallelism cpus endianness freemem getPriority homedir hostname loadavg networkInterfaces platform release
      tmpdir totalmem type userInfo version machine devNull
    'node:path': resolve
    'node:perf_hooks': monitorEventLoopDelay eventLoopUtilization timerify createSlidingWindowHistogram
    'node:process':
      version versions arch platform getActiveResourcesInfo loadEnvFile cpuUsage threadCpuUsage resourceUsage memoryUsage
      constrainedMemory availableMemory getuid geteuid getgid getegid getgroups cwd env argv execArgv pid execPath
    'node:url': pathToFileURL
    'node:v8': getHeapStatistics getHeapSpaceStatistics getHeapCodeStatistics getCppHeapStatistics
    'node:worker_threads': isMainThread threadId threadName getEnvironmentData
    'Date': parse
    'Intl': DateTimeFormat NumberFormat Collator PluralRules RelativeTimeFormat ListFormat DisplayNames Segmenter DurationFormat
    'Temporal.Now': timeZoneId
    'Date#':
      toString toDateString toTimeString getDate setDate getDay getFullYear setFullYear getHours setHours getMinutes setMinutes
      getMonth setMonth getTimezoneOffset getYear setYear toLocaleString toLocaleDateString toLocaleTimeString
    'navigator': hardwareConcurrency language languages userAgent platform
    'performance': getEntries getEntriesByName getEntriesByType toJSON eventLoopUtilization timerify

- treatment: refused
  why: Replayed code may not use the methods of the result that differ between servers.
  names:
    'globalThis': FinalizationRegistry WeakRef
    'node:crypto': createDiffieHellmanGroup createECDH createSign getDiffieHellman DiffieHellman DiffieHellmanGroup ECDH Sign

- treatment: harmless
  why: The members are classified under their own owner.
  names:
    'globalThis':
      globalThis Math Intl Atomics console process global URL AbortSignal Event BroadcastChannel MessageChannel MessagePort
      Performance performance crypto Crypto SubtleCrypto Temporal WebAssembly Navigator navigator
    'node:crypto': webcrypto subtle
    'node:dgram': Socket
    'node:dns': Resolver promises
    'node:dns/promises': Resolver
    'node:fs': promises
    'node:perf_hooks': Performance performance
    'node:process': report
    'node:readline': promises
    'node:stream': promises
    'node:timers': promises
    'node:timers/promises': scheduler
    'node:url': URL
    'node:util': types
    'node:worker_threads': MessagePort MessageChannel BroadcastChannel locks
    'node:sqlite': Database DatabaseSync
    'Temporal': Now
    'crypto': subtle
    'navigator': locks

- treatment: harmless
  why: The call needs a descriptor, and the sandbox has judged the call that opened it. The async hook notices any wait.
  names:
    'node:fs':
      close closeSync fdatasync fdatasyncSync fsync fsyncSync ftruncate ftruncateSync read readSync readv readvSync write
      writeSync writev writevSync

- treatment: harmless
  why: Only the boundary of a multipart body is random, and only the Date header of a response is the real time.
  names:
    'globalThis': Request Response
    'node:http': ServerResponse
    'node:http2': Http2ServerResponse

- treatment: harmless
  why: The code may print.
  names:
    'node:console':
      log info debug warn error dir time timeEnd timeLog trace assert clear count countReset group groupEnd table dirxml
      groupCollapsed Console profile profileEnd timeStamp context createTask
    'node:process': emitWarning stdout stderr
    'node:tty': isatty WriteStream
    'node:util': debug debuglog deprecate styleText

- treatment: harmless
  why: This loads code or is a setting, which every instance of one program makes alike.
  names:
    'node:cluster': isWorker isMaster isPrimary Worker workers settings schedulingPolicy setupPrimary setupMaster disconnect
    'node:crypto': setEngine setFips
    'node:dns': setDefaultResultOrder setServers
    'node:dns/promises': setDefaultResultOrder setServers
    'node:events': setMaxListeners
    'node:http': setMaxIdleHTTPParsers setGlobalProxyFromEnv
    'node:module':
      globalPaths wrap wrapper isBuiltin createRequire syncBuiltinESMExports Module registerHooks builtinModules runMain register
      constants enableCompileCache findPackageJSON flushCompileCache getCompileCacheDir stripTypeScriptTypes findSourceMap
      SourceMap getSourceMapsSupport setSourceMapsSupport
    'node:net': setDefaultAutoSelectFamily setDefaultAutoSelectFamilyAttemptTimeout
    'node:process': setSourceMapsEnabled
    'node:stream': setDefaultHighWaterMark
    'node:tls': setDefaultCACertificates
    'node:util': setTraceSigInt
    'node:v8': setFlagsFromString
    'node:zlib': setMaxZipContentSize
    'process.report':
      directory filename compact excludeNetwork signal reportOnFatalError reportOnSignal reportOnUncaughtException excludeEnv

- treatment: harmless
  why: The result follows from the arguments, and from the build of Node.js.
  names:
    'globalThis':
      Object Function Array Number parseFloat parseInt Infinity NaN undefined Boolean String Symbol Promise RegExp Error
      AggregateError EvalError RangeError ReferenceError SyntaxError TypeError URIError JSON ArrayBuffer Uint8Array Int8Array
      Uint16Array Int16Array Uint32Array Int32Array BigUint64Array BigInt64Array Uint8ClampedArray Float32Array Float64Array
      Float16Array DataView Map BigInt Set Iterator WeakMap WeakSet Proxy Reflect decodeURI decodeURIComponent encodeURI
      encodeURIComponent escape unescape eval isFinite isNaN Buffer URLSearchParams DOMException QuotaExceededError
      AbortController EventTarget CustomEvent TextEncoder TextDecoder TransformStream TransformStreamDefaultController
      WritableStream WritableStreamDefaultController WritableStreamDefaultWriter ReadableStream ReadableStreamDefaultReader
      ReadableStreamBYOBReader ReadableStreamBYOBRequest ReadableByteStreamController ReadableStreamDefaultController
      ByteLengthQueuingStrategy CountQueuingStrategy TextEncoderStream TextDecoderStream queueMicrotask structuredClone atob btoa
      PerformanceEntry PerformanceMeasure PerformanceObserverEntryList PerformanceResourceTiming URLPattern FormData Headers
      MessageEvent CloseEvent ErrorEvent CryptoKey SuppressedError DisposableStack AsyncDisposableStack SharedArrayBuffer Storage
    'node:assert':
      AssertionError ok fail equal notEqual deepEqual notDeepEqual deepStrictEqual notDeepStrictEqual strictEqual notStrictEqual
      partialDeepStrictEqual match doesNotMatch throws rejects doesNotThrow doesNotReject ifError strict Assert
    'node:async_hooks':
      AsyncLocalStorage createHook executionAsyncId triggerAsyncId executionAsyncResource asyncWrapProviders AsyncResource
    'node:buffer': Buffer transcode isUtf8 isAscii isLatin1 kMaxLength kStringMaxLength btoa atob constants INSPECT_MAX_BYTES
    'node:constants': defaultCoreCipherList defaultCipherList
    'node:crypto':
      argon2Sync checkPrimeSync createCipheriv createDecipheriv createHash createHmac createMac createPrivateKey createPublicKey
      createSecretKey createVerify getCiphers getCipherInfo getCurves getHashes getMacs hkdfSync parsePKCS12 pbkdf2Sync
      privateDecrypt privateEncrypt publicDecrypt scryptSync timingSafeEqual getFips hash Certificate Cipheriv Decipheriv Hash
      Hmac KeyObject Verify X509Certificate fips constants
    'node:diagnostics_channel': hasSubscribers
    'node:dns': getDefaultResultOrder getServers
    'node:dns/promises': getDefaultResultOrder getServers
    'node:domain': Domain createDomain create active
    'node:events':
      addAbortListener once on getEventListeners getMaxListeners listenerCount EventEmitter usingDomains captureRejectionSymbol
      captureRejections EventEmitterAsyncResource errorMonitor defaultMaxListeners kMaxEventTargetListeners
      kMaxEventTargetListenersWarned init
    'node:fs': unwatchFile Dirent Stats constants
    'node:fs/promises': constants
    'node:http':
      METHODS STATUS_CODES IncomingMessage OutgoingMessage isValidHeaderName isValidHeaderValue validateHeaderName
      validateHeaderValue websocketMask websocketUnmask maxHeaderSize CloseEvent MessageEvent
    'node:http2': constants getDefaultSettings getPackedSettings getUnpackedSettings sensitiveHeaders Http2ServerRequest
    'node:net': BlockList SocketAddress isIP isIPv4 isIPv6 getDefaultAutoSelectFamily getDefaultAutoSelectFamilyAttemptTimeout
    'node:os': constants
    'node:path':
      normalize isAbsolute join relative toNamespacedPath dirname basename extname format parse matchesGlob sep delimiter win32
      posix
    'node:perf_hooks':
      PerformanceEntry PerformanceMeasure PerformanceObserverEntryList PerformanceResourceTiming createHistogram importHistogram
      constants
    'node:process':
      release moduleLoadList domain exitCode config ref unref allowedNodeEnvironmentFlags features
      hasUncaughtExceptionCaptureCallback nextTick sourceMapsEnabled getBuiltinModule noProcessWarnings
    'node:punycode': version ucs2 decode encode toASCII toUnicode
    'node:querystring': unescapeBuffer unescape escape stringify encode parse decode
    'node:readline': Interface clearLine clearScreenDown createInterface cursorTo emitKeypressEvents moveCursor
    'node:readline/promises': Interface Readline createInterface
    'node:stream':
      isDestroyed isDisturbed isErrored isReadable isWritable Readable Writable Duplex Transform PassThrough duplexPair pipeline
      addAbortSignal finished destroy compose getDefaultHighWaterMark Stream
    'node:stream/consumers': arrayBuffer blob buffer bytes text json
    'node:stream/promises': finished pipeline
    'node:stream/web':
      ReadableStream ReadableStreamTee ReadableStreamDefaultReader ReadableStreamBYOBReader ReadableStreamBYOBRequest
      ReadableByteStreamController ReadableStreamDefaultController TransformStream TransformStreamDefaultController
      WritableStream WritableStreamDefaultWriter WritableStreamDefaultController ByteLengthQueuingStrategy CountQueuingStrategy
      TextEncoderStream TextDecoderStream
    'node:string_decoder': StringDecoder
    'node:tls':
      getCiphers getCertificateCompressionAlgorithms rootCertificates getCACertificates convertALPNProtocols checkServerIdentity
      createSecureContext SecureContext
    'node:url':
      Url parse resolve resolveObject format URLPattern URLSearchParams domainToASCII domainToUnicode fileURLToPath
      fileURLToPathBuffer urlToHttpOptions
    'node:util':
      callbackify convertProcessSignalToExitCode format formatWithOptions getCallSites getSystemErrorMap getSystemErrorName
      getSystemErrorMessage inherits inspect isArray isDeepStrictEqual isPartialDeepStrictEqual markPromiseAsHandled promisify
      stripVTControlCharacters toUSVString transferableAbortSignal transferableAbortController aborted parseEnv parseArgs
      TextDecoder TextEncoder MIMEType MIMEParams diff
    'node:util/types':
      isArgumentsObject isArrayBuffer isAsyncFunction isBigIntObject isBooleanObject isDate isExternal isGeneratorFunction
      isGeneratorObject isMap isMapIterator isModuleNamespaceObject isNativeError isNumberObject isPromise isProxy isRegExp isSet
      isSetIterator isSharedArrayBuffer isStringObject isSymbolObject isWeakMap isWeakSet isAnyArrayBuffer isBoxedPrimitive
      isArrayBufferView isDataView isTypedArray isUint8Array isUint8ClampedArray isUint16Array isUint32Array isInt8Array
      isInt16Array isInt32Array isFloat16Array isFloat32Array isFloat64Array isBigInt64Array isBigUint64Array isKeyObject
      isCryptoKey
    'node:v8':
      cachedDataVersionTag Serializer Deserializer DefaultSerializer DefaultDeserializer deserialize serialize promiseHooks
      startupSnapshot isStringOneByteRepresentation
    'node:vm': runInThisContext isContext constants
    'node:worker_threads':
      isInternalThread markAsUncloneable markAsUntransferable isMarkedAsUntransferable moveMessagePortToContext
      receiveMessageOnPort resourceLimits parentPort workerData
    'node:zlib':
      crc32 crc32c deflateSync gzipSync deflateRawSync unzipSync inflateSync gunzipSync inflateRawSync brotliCompressSync
      brotliDecompressSync zstdCompressSync zstdDecompressSync constants codes createZipArchiveSync getMaxZipContentSize
    'node:sea': isSea getAsset getRawAsset getAssetAsBlob getAssetKeys
    'node:sqlite': Statement StatementSync Session constants
    'AbortSignal': abort any
    'Atomics': load store add sub and or xor exchange compareExchange isLockFree wait notify pause
    'Date': UTC
    'Intl': getCanonicalLocales supportedValuesOf Locale
    'Math':
      abs acos acosh asin asinh atan atanh atan2 ceil cbrt expm1 clz32 cos cosh exp floor f16round fround hypot imul log log1p
      log2 log10 max min pow round sign sin sinh sqrt tan tanh trunc
    'Temporal': PlainDate PlainTime PlainDateTime ZonedDateTime Duration Instant PlainYearMonth PlainMonthDay
    'URL': parse canParse revokeObjectURL
    'WebAssembly':
      validate Module Instance Table Memory Global Tag JSTag Exception CompileError LinkError RuntimeError Suspending promising
      SuspendError
    'Date#':
      toISOString toUTCString toGMTString getMilliseconds setMilliseconds getSeconds setSeconds getTime setTime getUTCDate
      setUTCDate getUTCDay getUTCFullYear setUTCFullYear getUTCHours setUTCHours getUTCMilliseconds setUTCMilliseconds
      getUTCMinutes setUTCMinutes getUTCMonth setUTCMonth getUTCSeconds setUTCSeconds valueOf toJSON toTemporalInstant
    'Intl.DateTimeFormat#': resolvedOptions formatRange formatRangeToParts
    'Event#':
      initEvent stopImmediatePropagation preventDefault target currentTarget srcElement type cancelable defaultPrevented
      composedPath returnValue bubbles composed eventPhase cancelBubble stopPropagation isTrusted
    'MessagePort#': start ref unref hasRef onmessage onmessageerror close
    'BroadcastChannel#': close ref unref onmessage onmessageerror
    'dgram.Socket#':
      disconnect close address remoteAddress setBroadcast setTTL setMulticastTTL setMulticastLoopback setMulticastInterface
      dropMembership dropSourceSpecificMembership ref unref setRecvBufferSize setSendBufferSize getRecvBufferSize
      getSendBufferSize getSendQueueSize getSendQueueCount
    'sqlite.Database#':
      open close function location aggregate createSession enableLoadExtension enableDefensive serialize deserialize
      setAuthorizer createModule
    'performance': clearResourceTimings setResourceTimingBufferSize markResourceTiming onresourcetimingbufferfull

- treatment: unseen
  why: This runs native code, or code with globals of its own. The reference names that limit.
  names:
    'node:wasi': WASI
    'node:ffi':
      DynamicLibrary dlopen dlclose dlsym exportArrayBuffer exportArrayBufferView exportString exportBuffer getInt8 getUint8
      getInt16 getUint16 getInt32 getUint32 getInt64 getUint64 getFloat32 getFloat64 getCurrentEventLoop getRawPointer setInt8
      setUint8 setInt16 setUint16 setInt32 setUint32 setInt64 setUint64 setFloat32 setFloat64 suffix toString toArrayBuffer
      toBuffer types
    'node:process': binding dlopen
    'node:vm': Script createContext createScript runInContext runInNewContext compileFunction
    'node:sqlite': backup
    'sqlite.Database#': loadExtension

- treatment: unseen
  why: This is a debugger, a profiler, a test runner, the terminal or a property of the real process. The reference names that limit.
  names:
    'node:inspector': close url console Session Network NetworkResources DOMStorage
    'node:inspector/promises': close url console Session Network NetworkResources DOMStorage
    'node:repl': start writer REPLServer Recoverable isValidSyntax builtinModules
    'node:trace_events': createTracing getEnabledCategories
    'node:test':
      expectFailure skip todo only after afterEach before beforeEach describe getTestContext it run suite test mock snapshot
      assert
    'node:test/reporters': dot junit spec tap lcov
    'globalThis': PerformanceMark PerformanceObserver
    'node:crypto': secureHeapUsed
    'node:perf_hooks': PerformanceMark PerformanceObserver
    'node:process':
      finalization openStdin setUncaughtExceptionCaptureCallback addUncaughtExceptionCaptureCallback stdin title ppid debugPort
      argv0
    'node:tty': ReadStream
    'node:v8':
      getHeapSnapshot takeCoverage stopCoverage queryObjects setHeapSnapshotNearHeapLimit setHeapProfileNearHeapLimit GCProfiler
      startCpuProfile startHeapProfile
    'node:vm': measureMemory
    'process.report': getReport
    'performance': clearMarks clearMeasures nodeTiming
