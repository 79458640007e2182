package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import java.util.List;
import tools.jackson.databind.BeanDescription;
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
}
