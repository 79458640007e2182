package io.github.gestadb;

import java.util.AbstractList;
import java.util.List;

/**
 * A component of a public record that also carries the record's warnings. Another component would break the record
 * patterns of existing programs.
 */
final class ListWithWarnings<T> extends AbstractList<T> {
    final List<String> warnings;
    final List<String> warningCodes;
    private final List<T> elements;

    ListWithWarnings(List<T> elements, List<String> warnings, List<String> warningCodes) {
        this.elements = elements;
        this.warnings = warnings;
        this.warningCodes = warningCodes;
    }

    @Override
    public T get(int index) {
        return elements.get(index);
    }

    @Override
    public int size() {
        return elements.size();
    }
}
