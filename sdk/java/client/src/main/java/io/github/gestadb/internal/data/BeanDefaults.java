package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonCreator;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.deser.SettableBeanProperty;
import tools.jackson.databind.deser.ValueInstantiator;
import tools.jackson.databind.deser.bean.PropertyValueBuffer;
import tools.jackson.databind.deser.std.StdValueInstantiator;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.module.SimpleValueInstantiators;
import tools.jackson.databind.util.ClassUtil;

/**
 * Supplies the missing properties of a bean that has constructors both with and without parameters. Unlike Jackson 2,
 * Jackson 3 calls the former, which overwrites the initial values. Data that release 0.5 decodes must keep its meaning,
 * so an initial value applies only to a row, or where decoding would otherwise fail.
 */
public final class BeanDefaults extends SimpleValueInstantiators {
    private static final long serialVersionUID = 1;
    private static final Object ROW_CLASS = new Object();

    private BeanDefaults() {}

    static JacksonModule module() {
        var module = new SimpleModule("gesta-defaults");
        module.setValueInstantiators(new BeanDefaults());
        return module;
    }

    /** Returns a reader that keeps the initial value of each field that has no column. */
    public static ObjectReader forColumns(ObjectReader reader) {
        return reader.withAttribute(ROW_CLASS, reader.getValueType().getRawClass());
    }

    /** Reports whether a parameter that Jackson requires gets its field's initial value instead. */
    static boolean supplies(ValueInstantiator creator, DeserializationContext context, SettableBeanProperty parameter) {
        if (!(creator instanceof Instantiator own) || Instantiator.hasOwnRule(parameter)) {
            return false;
        }
        Object bean = own.createInitial(context);
        Object initial = bean == null ? null : own.initialValue(bean, parameter);
        return initial != null && mayDefault(context, parameter, initial);
    }

    private static boolean mayDefault(DeserializationContext context, SettableBeanProperty parameter, Object initial) {
        Class<?> type = parameter.getType().getRawClass();
        boolean newCommand = context.getAttribute(RequiredPrimitives.ENFORCED) != null;
        return type.isPrimitive() && !(newCommand && initial.equals(ClassUtil.defaultValue(type)));
    }

    @Override
    public ValueInstantiator modifyValueInstantiator(
            DeserializationConfig config, BeanDescription.Supplier bean, ValueInstantiator standard) {
        boolean applies = standard.getClass() == StdValueInstantiator.class
                && standard.canCreateUsingDefault()
                && standard.canCreateFromObjectWith()
                && !standard.getWithArgsCreator().hasAnnotation(JsonCreator.class)
                && !bean.getBeanClass().isRecord()
                && !Types.isKotlin(bean.getBeanClass());
        return applies ? new Instantiator((StdValueInstantiator) standard, bean.get()) : standard;
    }

    private static final class Instantiator extends StdValueInstantiator {
        private final Map<String, String> fieldOfProperty = new HashMap<>();

        Instantiator(StdValueInstantiator standard, BeanDescription bean) {
            super(standard);
            bean.findProperties()
                    .forEach(property -> fieldOfProperty.put(property.getName(), property.getInternalName()));
        }

        @Override
        public Object createFromObjectWith(
                DeserializationContext context, SettableBeanProperty[] parameters, PropertyValueBuffer values) {
            Object bean = null;
            for (SettableBeanProperty parameter : parameters) {
                if (values.hasParameter(parameter) || hasOwnRule(parameter)) {
                    continue;
                }
                bean = bean == null ? createInitial(context) : bean;
                Object initial = bean == null ? null : initialValue(bean, parameter);
                if (initial != null) {
                    values.assignParameter(parameter, missingValue(context, parameter, values, initial));
                }
            }
            return super.createFromObjectWith(context, parameters, values);
        }

        private static boolean hasOwnRule(SettableBeanProperty parameter) {
            return parameter.isRequired()
                    || parameter.getMetadata().getValueNulls() != null
                    || parameter.getInjectionDefinition() != null;
        }

        private @Nullable Object createInitial(DeserializationContext context) {
            try {
                return createUsingDefault(context);
            } catch (JacksonException e) { // The constructor is not meant to be called.
                return null;
            }
        }

        private @Nullable Object initialValue(Object bean, SettableBeanProperty parameter) {
            String name = fieldOfProperty.get(parameter.getName());
            return Layout.of(bean).slots().stream()
                    .filter(slot -> slot.member().field().getName().equals(name))
                    .filter(slot -> parameter
                            .getType()
                            .isTypeOrSuperTypeOf(slot.member().field().getType()))
                    .findFirst()
                    .map(slot -> slot.get(bean))
                    .orElse(null);
        }

        private @Nullable Object missingValue(
                DeserializationContext context,
                SettableBeanProperty parameter,
                PropertyValueBuffer values,
                Object initial) {
            if (getValueClass().equals(context.getAttribute(ROW_CLASS))) {
                return initial;
            }
            try {
                Object absent = values.getParameter(context, parameter);
                if (!Objects.equals(absent, initial)) {
                    warn(parameter.getName());
                }
                return absent;
            } catch (JacksonException e) {
                if (!mayDefault(context, parameter, initial)) {
                    throw e;
                }
                return initial;
            }
        }

        private void warn(String property) {
            String problem = "the data lacks " + property + ", which is read as null or 0 instead of its initial value";
            String remedy = "; add @JsonCreator to the constructor without parameters, or with Lombok use"
                    + " @NoArgsConstructor(onConstructor_ = @JsonCreator)";
            Warnings.once(getValueClass(), problem, problem + remedy);
        }
    }
}
