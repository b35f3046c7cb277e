handover_lib = static_library('handover', 'fields.cpp',
  override_options: warm_options,
  dependencies: [precompiled_dep, base_dep])
handover_dep = declare_dependency(link_with: handover_lib, dependencies: base_dep)
