auth_needs = [base_dep, handover_dep, json_dep, proto_dep, subject_dep, openssl_dep]
# What runs for a login.
auth_login_lib = static_library('auth_login',
  'bcrypt.cpp',
  'callout_messages.cpp',
  'callout_rules.cpp',
  'certificate_users.cpp',
  'claim_fields.cpp',
  'connect_limits.cpp',
  'directory.cpp',
  'distinguished_name.cpp',
  'jwt.cpp',
  'jwt_users.cpp',
  'nkey.cpp',
  'password_queue.cpp',
  'permission_template.cpp',
  'template_shapes.cpp',
  'user_claims.cpp',
  'user_fields.cpp',
  'xkey.cpp',
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, auth_needs, absl_time_dep, crypt_dep, sodium_dep])

auth_lib = static_library('auth', 'permissions.cpp', 'reply_permits.cpp',
  override_options: warm_options,
  dependencies: [precompiled_dep, auth_needs])
auth_dep = declare_dependency(link_with: [auth_login_lib, auth_lib], dependencies: auth_needs)
