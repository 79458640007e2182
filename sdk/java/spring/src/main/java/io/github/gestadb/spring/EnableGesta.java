package io.github.gestadb.spring;

import io.github.gestadb.Entity;
import io.github.gestadb.GestaClient;
import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.context.annotation.Import;

/**
 * Makes the auto-configuration create its client with {@link GestaClient#start}, from all {@link Entity} beans and the
 * resources. Other beans receive the client once its entities are served and its views answer queries.
 *
 * <p>An entity bean therefore cannot depend on the client. If its configuration class does, make the bean's method static.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@Import(StartMarker.class)
public @interface EnableGesta {}
