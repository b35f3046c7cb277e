# Compiled in management_lib; src/meson.build says why.
host_sources = files(
  'cpu_plan.cpp',
  'exam.cpp',
  'kernel_text.cpp',
  'quick_checks.cpp',
  'setup.cpp',
  'topology.cpp',
  'tree.cpp')
