FROM node:24-slim
WORKDIR /srv/app
COPY package.json *.tgz ./
RUN npm install --ignore-scripts
COPY app.mjs server.mjs ./
ENV NODE_ENV=production HOST=0.0.0.0 KONTIKI_DIRECTORY=/data KONTIKI_CERTS=/certs
CMD ["node", "server.mjs"]
