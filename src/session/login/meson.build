login_sources = files(
  'auth_callouts.cpp',
  'client_admission.cpp',
  'client_login.cpp',
  'client_seat.cpp',
  'jwt_login.cpp',
  'login_handover.cpp',
  'remote_clients.cpp',
)
