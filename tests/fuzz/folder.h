// A temporary folder, for decoders that read files.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "schemas/lib/base/check.h"

namespace kubus::fuzz {

struct Folder {
  Folder() {
    std::string name = std::filesystem::temp_directory_path() / "kubus-fuzz-XXXXXX";
    KUBUS_CHECK(mkdtemp(name.data()) != nullptr);
    path = name;
  }
  ~Folder() { std::filesystem::remove_all(path); }
  // Returns the path of the file.
  std::string write(const std::string& name, std::string_view text) const {
    std::filesystem::path file = path + "/" + name;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file, std::ios::binary) << text;
    return file;
  }
  std::string path;
};

}  // namespace kubus::fuzz
