<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.gestadb</groupId>
    <artifactId>gestadb-development</artifactId>
    <version>${revision}</version>
    <relativePath>../development</relativePath>
  </parent>
  <artifactId>gestadb-conformance</artifactId>
  <description>The programs that test/sdk and gesta conform run.</description>
  <properties>
    <module.name>io.github.gestadb.conformance</module.name>
  </properties>
  <dependencies>
    <dependency>
      <groupId>io.github.gestadb</groupId>
      <artifactId>gestadb</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>${slf4j.version}</version>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
      </plugin>
    </plugins>
  </build>
</project>
