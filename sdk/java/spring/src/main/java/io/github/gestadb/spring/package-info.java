/** Spring Boot auto-configuration: a client, a handler for the entity beans, and a health indicator. */
@NullMarked
package io.github.gestadb.spring;

import org.jspecify.annotations.NullMarked;
