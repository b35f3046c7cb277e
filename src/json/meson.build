json_lib = static_library('json',
  'reader.cpp',
  'writer.cpp',
  override_options: warm_options,
  dependencies: [precompiled_dep, base_dep, rapidjson_dep])
json_dep = declare_dependency(link_with: json_lib, dependencies: [base_dep, rapidjson_dep])
