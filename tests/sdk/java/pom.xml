<?xml version="1.0" encoding="UTF-8"?>
<!-- Downloads the jars of several versions of nacos-client and of nacos-maintainer-client, each into the lib folder of
     its module. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>nacos-core.tests</groupId>
  <artifactId>sdk</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <modules>
    <module>maintainer</module>
    <module>maintainer32</module>
    <module>v1</module>
    <module>v2</module>
    <module>v22</module>
    <module>v3</module>
    <module>v33</module>
  </modules>
  <dependencies>
    <!-- Sends the log of the SDKs to stderr, which the harness shows when a test fails. -->
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
  <build>
    <defaultGoal>dependency:copy-dependencies</defaultGoal>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <configuration>
          <outputDirectory>${project.build.directory}/lib</outputDirectory>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
