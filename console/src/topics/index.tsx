export { TopicList as Topics } from "./list";
