metrics_lib = static_library('metrics', 'exposition.cpp', 'search.cpp',
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, base_dep])
metrics_dep = declare_dependency(link_with: metrics_lib, dependencies: base_dep)
