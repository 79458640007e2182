package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import java.util.List;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.PropertyName;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.introspect.BeanPropertyDefinition;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.ValueSerializerModifier;

/** Omits computed getters. A getter without a field or a setter is stored only if decoding reads its value. */
final class ReadableProperties extends ValueSerializerModifier {
    private static final long serialVersionUID = 1;

    @Override
    public List<BeanPropertyWriter> changeProperties(
            SerializationConfig config, BeanDescription.Supplier bean, List<BeanPropertyWriter> writers) {
        for (BeanPropertyDefinition property : bean.get().findProperties()) {
            if (!property.couldDeserialize()
                    && !property.isExplicitlyIncluded()
                    && !isTypeId(bean, property)
                    && !isRead(bean.getBeanClass(), property)) {
                writers.removeIf(
                        writer -> !writer.isVirtual() && writer.getName().equals(property.getName()));
            }
        }
        JsonTypeInfo.Value tag =
                config.getAnnotationIntrospector().findPolymorphicTypeInfo(config, bean.getClassInfo());
        if (tag != null && tag.getInclusionType() == JsonTypeInfo.As.PROPERTY) {
            String own = tag.getPropertyName();
            String name = own == null || own.isEmpty() ? tag.getIdType().getDefaultPropertyName() : own;
            writers.replaceAll(writer -> writer.getClass() == BeanPropertyWriter.class
                            && writer.getName().equals(name)
                    ? new RepeatedTypeId(writer)
                    : writer);
        }
        return writers;
    }

    private static boolean isTypeId(BeanDescription.Supplier bean, BeanPropertyDefinition property) {
        JsonTypeInfo tag = bean.getClassInfo().getAnnotation(JsonTypeInfo.class);
        return tag != null
                && tag.include() == JsonTypeInfo.As.EXISTING_PROPERTY
                && tag.property().equals(property.getName());
    }

    private static boolean isRead(Class<?> type, BeanPropertyDefinition property) {
        return Json.beanDeserializer(Json.mapper(), type)
                .filter(bean -> !bean.getValueInstantiator().canCreateUsingDelegate())
                .map(bean -> bean.findProperty(property.getFullName()) != null)
                .orElseGet(() -> hasField(type, property));
    }

    /** The application's own deserializer may read any getter that has a field. */
    private static boolean hasField(Class<?> type, BeanPropertyDefinition property) {
        return Types.members(type).stream()
                .anyMatch(
                        member -> !member.ignored() && member.field().getName().equals(property.getInternalName()));
    }

    /**
     * A property that has the name of its class's type ID, as in {@code @JsonTypeInfo(property = "type") record
     * Cat(String type)}. From 3.2 on, Jackson refuses such a class, because it would write the name twice. JsonCodec
     * removes the duplicate, so this writer reports no conflict.
     */
    private static final class RepeatedTypeId extends BeanPropertyWriter {
        RepeatedTypeId(BeanPropertyWriter standard) {
            super(standard);
        }

        private RepeatedTypeId(BeanPropertyWriter standard, PropertyName name) {
            super(standard, name);
        }

        @Override
        protected BeanPropertyWriter _new(PropertyName name) {
            return new RepeatedTypeId(this, name);
        }

        @Override
        public boolean wouldConflictWithName(PropertyName name) {
            return false;
        }
    }
}
