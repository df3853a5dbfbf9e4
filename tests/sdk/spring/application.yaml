server:
  address: 127.0.0.1
  port: 0
spring:
  config:
    import: nacos:${spring.application.name}.yaml
  main:
    banner-mode: "off"
    lazy-initialization: true
  cloud:
    loadbalancer:
      cache:
        enabled: false # a cached list would contain removed instances for 35 s
    nacos:
      discovery:
        ip: 127.0.0.1
        graceful-shutdown-wait-time: 500 # ms between deregistration and shutdown; the default is 10 s
        metadata:
          greeting: ${greeting}
