FROM node:26-slim
WORKDIR /srv/app

# Copy files by name. `COPY . .` could put a secret or a backup into the image.
COPY package*.json *.tgz ./
RUN npm install --omit=dev --ignore-scripts
COPY *.mjs ./
COPY migrations migrations

# A new Docker volume takes the owner of its directory.
RUN mkdir /data /archive && chown node:node /data /archive
# This is the user `node`. Kubernetes needs the number to verify that it is not root.
USER 1000:1000

ENV NODE_ENV=production HOST=0.0.0.0 KONTIKI_DIRECTORY=/data
# This makes the `kontiki` command available without npx, which needs a writable home directory.
ENV PATH=/srv/app/node_modules/.bin:$PATH
CMD ["node", "server.mjs"]
