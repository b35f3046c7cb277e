// Which changes of the operators and of the resolver a reload applies. Pure.
#pragma once

#include <string>

#include <martlet/options.h>

namespace martlet::config {

namespace show {
std::string Operators(const Options& options);
std::string Resolver(const Options& options);
}  // namespace show

// Each takes two of the texts above, as Setting::refusal. They decide by texts, because `martlet
// config diff` knows no more of a running server.

/// Source: reference validateTrustedOperatorsReload.
std::string OperatorsRefusal(const std::string& before, const std::string& after);
/// Source: reference validateAccountResolverReload.
std::string ResolverRefusal(const std::string& before, const std::string& after);

}  // namespace martlet::config
