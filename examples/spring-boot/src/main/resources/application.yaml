spring:
  application:
    name: orders
  config:
    import: nacos:orders.yaml
