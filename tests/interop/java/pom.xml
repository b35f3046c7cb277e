<?xml version="1.0" encoding="UTF-8"?>
<!-- Names the pinned client for `mvn dependency:copy-dependencies`; javac compiles Main.java (see ../run.py). -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>martlet</groupId>
  <artifactId>interop-java</artifactId>
  <version>0</version>
  <prerequisites>
    <maven>3.10</maven>
  </prerequisites>
  <dependencies>
    <dependency>
      <groupId>io.nats</groupId>
      <artifactId>jnats</artifactId>
      <version>2.26.4</version>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
      </plugin>
    </plugins>
  </build>
</project>
