auth_lib = static_library('auth',
  'bcrypt.cpp',
  'certificate_users.cpp',
  'directory.cpp',
  'distinguished_name.cpp',
  'jwt.cpp',
  'nkey.cpp',
  'password_queue.cpp',
  'permissions.cpp',
  'reply_permits.cpp',
  override_options: warm_options,
  dependencies: [precompiled_dep, base_dep, json_dep, subject_dep, openssl_dep, crypt_dep, sodium_dep])
auth_dep = declare_dependency(link_with: auth_lib, dependencies: [base_dep, json_dep, subject_dep, openssl_dep])
