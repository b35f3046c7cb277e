# What a message passes, and the rest.
leaf_link_sources = files('leaf_input.cpp')
leaf_link_cold_sources = files(
  'accepted_handshake.cpp',
  'dialled_handshake.cpp',
  'leaf_faults.cpp',
  'leaf_handover.cpp',
  'leaf_link.cpp')
