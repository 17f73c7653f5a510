# shellcheck shell=bash
# Runs the steps of the gate, and reports them. A step is a name and a command line. A failed step does not end the run,
# and the report prints the same command line that was run, so that it can be pasted into a shell.

scratch=$(mktemp -d)
trap 'wait; rm -rf "$scratch"' EXIT
trap interrupted INT

stage=
# These three arrays have one element for each step. The step's output and result are files in $scratch.
step_stages=()
step_names=()
step_commands=()
running=()
stage_times=()
skipped=()

# Usage: step NAME COMMAND. Returns the command's exit code.
step() {
  register "$@"
  execute $((${#step_names[@]} - 1))
}

# Usage: start NAME COMMAND. Runs a step beside the following ones, until `join` prints its output.
start() {
  local at=${#step_names[@]}
  register "$@"
  # A background job ignores Ctrl-C, unless it resets the signal.
  (trap - INT; execute "$at") >"$scratch/$at.output" 2>&1 &
  running+=("$at")
}

join() {
  local at
  wait
  for at in "${running[@]}"; do cat "$scratch/$at.output"; done
  running=()
}

# Runs each command of an npm script as a step, so that a failure does not hide the later ones. It leaves out the
# script's own build, because the gate has built already.
npm_script() {
  local commands command name
  commands=$(node --print "require('./package.json').scripts['$1'].split(' && ').join('\n')") ||
    commands="npm run $1"
  while read -r -u 3 command; do
    name="npm run $1: ${command#node *vitest.mjs run }"
    case $command in
      'npm run --silent build') ;;
      node\ * | npm\ * | npx\ *) step "$name" "$command" ;;
      *) step "$name" "npx --no-install $command" ;;
    esac
  done 3<<<"$commands"
}

run_stage() {
  local began=$SECONDS
  stage=$1
  printf '\n==== %s\n' "$stage"
  "stage_${stage//-/_}"
  stage_times+=("$stage $((SECONDS - began))")
}

# Prints the table of times and the failures. Returns 0 only if every step has passed.
report() {
  local at status seconds line failed=()
  printf '\n==== summary\n\n%-12s %-58s %7s  %s\n' Stage Step Seconds Result
  for at in "${!step_names[@]}"; do
    status=unfinished seconds=-
    [ ! -f "$scratch/$at.result" ] || read -r status seconds <"$scratch/$at.result"
    printf '%-12s %-58.58s %7s  %s\n' "${step_stages[at]}" "${step_names[at]}" "$seconds" "$status"
    [ "$status" = passed ] || failed+=("$at")
  done
  printf '\n%-12s %7s\n' Stage Seconds
  for line in "${stage_times[@]}"; do printf '%-12s %7s\n' "${line% *}" "${line#* }"; done
  echo
  for line in "${skipped[@]}"; do echo "Skipped: $line"; done
  if [ ${#failed[@]} = 0 ]; then
    echo "All ${#step_names[@]} steps passed in $SECONDS s."
    return 0
  fi
  echo "${#failed[@]} of ${#step_names[@]} steps did not pass, in $SECONDS s."
  echo "These commands repeat them. If you change the source, run \`npm run build\` first."
  for at in "${failed[@]}"; do describe_failure "$at"; done
  return 1
}

register() {
  step_stages+=("$stage")
  step_names+=("$1")
  step_commands+=("$2")
}

# test/closing-line-reporter.ts writes the names of the test files that failed to $GATE_FAILED_FILES. Each name follows
# its error, which is written as comment lines.
execute() {
  local began=$SECONDS code=0 status=passed
  printf '\n== [%d s] %s\n' "$SECONDS" "${step_commands[$1]}"
  GATE_FAILED_FILES=$scratch/$1.files bash -c "${step_commands[$1]}" </dev/null || { code=$?; status=FAILED; }
  echo "$status $((SECONDS - began))" >"$scratch/$1.result"
  return "$code"
}

describe_failure() {
  local command=${KONTIKI_SEED:+KONTIKI_SEED=$KONTIKI_SEED }${step_commands[$1]} line
  printf '\n# %s: %s\n' "${step_stages[$1]}" "${step_names[$1]}"
  if [ -s "$scratch/$1.files" ]; then
    while read -r line; do
      [[ $line == '#'* ]] || line="${command%%vitest.mjs run*}vitest.mjs run $line"
      echo "$line"
    done <"$scratch/$1.files"
  else
    echo "$command"
  fi
}

interrupted() {
  join
  skipped+=('all later stages, because the run was interrupted.')
  register 'the rest of this stage' ".ci/run ${stage/#build/install}"
  report
  exit 130
}
