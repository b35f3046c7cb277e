# Compiled in server_lib; src/meson.build says why.
tuning_sources = files(
  'machine.cpp',
  'plan.cpp',
  'report.cpp',
  'tuner.cpp')
