mqtt_sources = files(
  'decode.cpp',
  'encode.cpp',
  'fields.cpp',
  'headers.cpp',
  'packet_reader.cpp',
  'properties.cpp',
  'repeated_publishes.cpp',
  'session_log.cpp',
  'session_record.cpp',
  'sparkplug.cpp',
  'stream_api.cpp',
  'topic.cpp')
mqtt_lib = static_library('mqtt', mqtt_sources,
  override_options: warm_options + one_block,
  dependencies: [precompiled_dep, base_dep, json_dep])
mqtt_dep = declare_dependency(link_with: mqtt_lib, dependencies: [base_dep, json_dep])
