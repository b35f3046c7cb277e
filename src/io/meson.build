io_lib = static_library('io',
  'buffer_ring.cpp',
  'durable_writer.cpp',
  'epoll_loop.cpp',
  'loop.cpp',
  'napi.cpp',
  'probe.cpp',
  'receive_buffers.cpp',
  'refusal.cpp',
  'ring.cpp',
  'send_now.cpp',
  'tcp_progress.cpp',
  'uring_loop.cpp',
  'wake.cpp',
  # The two backends name their parts alike.
  override_options: ['unity=off'],
  dependencies: [precompiled_dep, base_dep, uring_dep])
io_dep = declare_dependency(link_with: io_lib, dependencies: [base_dep, uring_dep])
