redrive_lib = static_library('redrive',
  'answer.cpp',
  'copy_reader.cpp',
  'dead_letter.cpp',
  'origin.cpp',
  'redrive.cpp',
  'renaming.cpp',
  'tally.cpp',
  override_options: cold_options,
  dependencies: [precompiled_dep, client_dep, subject_dep])
redrive_dep = declare_dependency(link_with: redrive_lib, dependencies: [client_dep, subject_dep])
