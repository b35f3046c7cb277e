resolver_dep = declare_dependency(dependencies: accounts_dep)
