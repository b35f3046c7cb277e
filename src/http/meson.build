http_lib = static_library('http',
  'escape.cpp',
  'fetched.cpp',
  'request.cpp',
  'response.cpp',
  'target.cpp',
  override_options: cold_options,
  dependencies: [precompiled_dep, base_dep])
http_dep = declare_dependency(link_with: http_lib, dependencies: base_dep)
