handover_lib = static_library('handover', 'fields.cpp', 'next_binary.cpp', 'program.cpp', 'record_file.cpp', 'role.cpp',
  'rollback.cpp',
  implicit_include_directories: false,  # its features.h would hide that of the C library
  override_options: warm_options,
  dependencies: [precompiled_dep, base_dep])
handover_dep = declare_dependency(link_with: handover_lib, dependencies: base_dep)
