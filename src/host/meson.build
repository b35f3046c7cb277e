host_lib = static_library('host',
  'exam.cpp',
  'kernel_text.cpp',
  'quick_checks.cpp',
  'setup.cpp',
  'topology.cpp',
  'tree.cpp',
  # It runs once, at start.
  override_options: ['optimization=1'],
  dependencies: [base_dep])
host_dep = declare_dependency(link_with: host_lib, dependencies: [base_dep])
