<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nacos-core.tests</groupId>
    <artifactId>sdk</artifactId>
    <version>1</version>
  </parent>
  <artifactId>v22</artifactId>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>com.alibaba.nacos</groupId>
      <artifactId>nacos-client</artifactId>
      <version>2.2.4</version>
    </dependency>
  </dependencies>
</project>
