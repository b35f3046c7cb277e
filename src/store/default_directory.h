// Where a store is if the configuration does not say.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

namespace martlet::store {

inline std::string OrDefaultDirectory(const std::string& store_dir) {
  std::error_code error;
  return store_dir.empty() ? (std::filesystem::temp_directory_path(error) / "nats").string()
                           : store_dir;
}

}  // namespace martlet::store
