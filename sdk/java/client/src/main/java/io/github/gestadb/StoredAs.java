package io.github.gestadb;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Sets the stored name of a command or event, so that its class can be renamed, and the version of an event. */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface StoredAs {
    /** Returns the name. The default is the simple name of the class. */
    String value() default "";

    /** Returns the schema version of an event. Each version has its own class. */
    int version() default 0;
}
