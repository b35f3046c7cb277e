login_sources = files(
  'client_admission.cpp',
  'client_login.cpp',
)
