"""Generated Protobuf modules. Their descriptor pool is private, so an application may have its own Gesta stubs."""

from google.protobuf import descriptor_pool, duration_pb2, message_factory, timestamp_pb2

POOL = descriptor_pool.DescriptorPool()

for _file in (duration_pb2.DESCRIPTOR, timestamp_pb2.DESCRIPTOR):
    POOL.AddSerializedFile(_file.serialized_pb)
    message_factory.GetMessageClassesForFiles([_file.name], POOL)
