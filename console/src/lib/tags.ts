// A list of tags as text. Commas separate the tags, and a backslash escapes a comma, a backslash or outer whitespace.

export const formatTags = (tags: string[]): string => tags.map((tag) => tag.replace(/[\\,]|^\s|\s$/g, "\\$&")).join(", ");

export const parseTags = (text = ""): string[] => (text.match(/(?:\\.|[^,\s])(?:\s*(?:\\.|[^,\s]))*/gs) ?? []).map((tag) => tag.replace(/\\([\\,\s])/g, "$1"));
