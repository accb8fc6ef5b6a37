// Values as bytes: equal bytes mean equal values. Structs are taken apart by reflection, so a new
// member is part of the bytes without further code, and a member of an unknown kind doesn't
// compile.
#pragma once

#include <boost/pfr/core.hpp>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>

namespace kubus::scheduler {

class Signature {
 public:
  template <class T>
  Signature& add(const T& value) {
    if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
      bytes_.append(reinterpret_cast<const char*>(&value), sizeof value);
    } else if constexpr (requires { value.signature(); }) {
      add(value.signature());
    } else if constexpr (requires { value.use_count(); }) {
      value ? add(true).add(*value) : add(false);
    } else if constexpr (requires { value.data(), value.size(); }) {
      add(value.size());
      for (const auto& element : value) add(element);
    } else if constexpr (requires { value.first, value.second; }) {
      add(value.first).add(value.second);
    } else {
      boost::pfr::for_each_field(value, [this](const auto& member) { this->add(member); });
    }
    return *this;
  }
  Signature& add(std::string_view text) {
    add(text.size());
    bytes_ += text;
    return *this;
  }
  Signature& add(const std::string& text) { return add(std::string_view(text)); }

  const std::string& bytes() const { return bytes_; }
  void clear() { bytes_.clear(); }

 private:
  std::string bytes_;
};

}  // namespace kubus::scheduler
