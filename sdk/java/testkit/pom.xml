<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.gestadb</groupId>
    <artifactId>gestadb-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>gestadb-test</artifactId>
  <name>Gesta test kit</name>
  <description>Tests for entities, and a JUnit extension that starts a node.</description>
  <properties>
    <module.name>io.github.gestadb.test</module.name>
  </properties>
  <dependencies>
    <dependency>
      <groupId>io.github.gestadb</groupId>
      <artifactId>gestadb</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <version>${junit.version}</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
