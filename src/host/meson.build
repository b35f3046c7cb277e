host_lib = static_library('host',
  'cpu_plan.cpp',
  'exam.cpp',
  'kernel_text.cpp',
  'quick_checks.cpp',
  'setup.cpp',
  'topology.cpp',
  'tree.cpp',
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, base_dep])
host_dep = declare_dependency(link_with: host_lib, dependencies: base_dep)
