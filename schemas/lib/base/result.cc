#include "schemas/lib/base/result.h"

#include <stdexcept>

namespace kubus {

Error::Error() = default;
Error::Error(Code c, std::string m) : code(c), message(std::move(m)) {}
Error::Error(Code c, std::string m, std::vector<Cause> why)
    : code(c), message(std::move(m)), causes(std::move(why)) {}
Error::Error(const Error&) = default;
Error::Error(Error&&) noexcept = default;
Error& Error::operator=(const Error&) = default;
Error& Error::operator=(Error&&) noexcept = default;
Error::~Error() = default;

void throw_bad_result_access() {
  throw std::logic_error("read the value of a failed Result, or the error of a successful one");
}

}  // namespace kubus
