// Header blocks of SPDY/3: names and values, compressed with one context per direction of a
// connection.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace kubus::stream {

using SpdyHeaders = std::map<std::string, std::string>;

// The compression dictionary that SPDY/3 prescribes.
const std::string& spdy_dictionary();

class HeaderWriter {
 public:
  HeaderWriter();
  ~HeaderWriter();
  std::string write(const SpdyHeaders& headers);

 private:
  struct Zlib;
  std::unique_ptr<Zlib> zlib_;
};

class HeaderReader {
 public:
  HeaderReader();
  ~HeaderReader();
  // Returns nullopt for a malformed block, or one above 64 KiB.
  std::optional<SpdyHeaders> read(std::string_view block);

 private:
  struct Zlib;
  std::unique_ptr<Zlib> zlib_;
};

}  // namespace kubus::stream
