<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>nacos-core.tests</groupId>
    <artifactId>sdk</artifactId>
    <version>1</version>
  </parent>
  <artifactId>v33</artifactId>
  <packaging>pom</packaging>
  <!-- This adapter for logs was not available as 3.3.1. -->
  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>com.alibaba.nacos</groupId>
        <artifactId>nacos-logback-adapter-12</artifactId>
        <version>3.2.1</version>
      </dependency>
    </dependencies>
  </dependencyManagement>
  <dependencies>
    <dependency>
      <groupId>com.alibaba.nacos</groupId>
      <artifactId>nacos-client</artifactId>
      <version>3.3.1</version>
    </dependency>
  </dependencies>
</project>
