# Three members. Needs ADMIN_PASSWORD and CLUSTER_SECRET (16 characters or more) in the environment or in .env:
# docker compose -f deploy/container/compose.yaml up
x-node: &node
  image: nacos-core
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  environment: &settings
    NACOS_SERVERS: nacos1:8848 nacos2:8848 nacos3:8848
    NACOS_AUTH_ENABLE: "true"
    NACOS_CORE_ADMIN_PASSWORD: ${ADMIN_PASSWORD:?}
    NACOS_CORE_CLUSTER_SECRET: ${CLUSTER_SECRET:?}
    NACOS_CORE_OLD_CLUSTER_SECRET: ${OLD_CLUSTER_SECRET:-}

services:
  nacos1:
    <<: *node
    hostname: nacos1
    ports: ["8848:8848", "9848:9848"]
    volumes: ["nacos1:/home/nacos/data"]
  nacos2:
    <<: *node
    hostname: nacos2
    volumes: ["nacos2:/home/nacos/data"]
  nacos3:
    <<: *node
    hostname: nacos3
    volumes: ["nacos3:/home/nacos/data"]

volumes: { nacos1: {}, nacos2: {}, nacos3: {} }
