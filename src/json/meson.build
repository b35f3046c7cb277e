json_args = []
if cxx.get_id() == 'clang' and get_option('b_sanitize').contains('undefined')
  json_args += '-fsanitize-ignorelist=' + meson.current_source_dir() / 'sanitizer_ignorelist.txt'
endif

json_lib = static_library('json',
  'reader.cpp',
  'writer.cpp',
  cpp_args: json_args,
  override_options: warm_options,
  dependencies: [precompiled_dep, base_dep, rapidjson_dep])
json_dep = declare_dependency(link_with: json_lib, dependencies: [base_dep, rapidjson_dep])
