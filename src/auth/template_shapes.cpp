#include "auth/template_shapes.h"

#include <algorithm>

namespace martlet::auth {
namespace {

std::string_view TakeFirstToken(std::string_view& rest) {
  const std::string_view token = rest.substr(0, rest.find('.'));
  rest.remove_prefix(std::min(token.size() + 1, rest.size()));
  return token;
}

bool FitsShapeToken(std::string_view token, std::string_view shape) {
  const size_t first = shape.find('*');
  if (first == shape.npos) return token == shape;
  return token.starts_with(shape.substr(0, first)) &&
         token.ends_with(shape.substr(shape.rfind('*') + 1));
}

}  // namespace

bool ReachesShape(std::string_view filter, size_t value_at, std::string_view shape) {
  for (size_t at = 0; !filter.empty() && !shape.empty(); ++at) {
    const std::string_view own = TakeFirstToken(filter);
    const std::string_view other = TakeFirstToken(shape);
    if (other == ">") return at > value_at;
    if (own == ">") return true;
    if (own != "*" && !FitsShapeToken(own, other)) return false;
  }
  return filter.empty() && shape.empty();
}

}  // namespace martlet::auth
