// Errors are values. Every fallible call returns Result<T>; no exception crosses a component's
// boundary.
#pragma once

#include <cstdint>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace kubus {

// What went wrong, in the vocabulary of the Kubernetes API. error_codes.h maps each to its HTTP
// status and reason.
enum class Code : uint8_t {
  kBadRequest,    // malformed input, strict decoding errors
  kUnauthorized,  // who are you
  kForbidden,     // you may not
  kNotFound,
  kMethodNotAllowed,
  kNotAcceptable,
  kAlreadyExists,
  kConflict,  // a precondition did not hold, a fenced leader, an apply conflict
  kExpired,   // the revision asked for is compacted (410)
  kTooLarge,
  kUnsupportedMediaType,
  kInvalid,  // the object breaks its kind's rules (422)
  kTooManyRequests,
  kInternal,
  kUnavailable,  // nobody serves this now; try again
  kTimeout,      // the deadline passed; the outcome may be unknown
};

// One reason of an Error, as in Status.details.causes.
struct Cause {
  std::string reason;  // "FieldValueRequired", "FieldManagerConflict", …
  std::string message;
  std::string field;  // "spec.containers[0].image"

  friend bool operator==(const Cause&, const Cause&) = default;
};

struct Error {
  Code code = Code::kInternal;
  std::string message;
  std::vector<Cause> causes;
  std::optional<int> retry_after_seconds;

  // Defined in result.cc: inline, they would be compiled again at every return of an error.
  Error();
  Error(Code c, std::string m);
  Error(Code c, std::string m, std::vector<Cause> why);
  Error(const Error&);
  Error(Error&&) noexcept;
  Error& operator=(const Error&);
  Error& operator=(Error&&) noexcept;
  ~Error();
};

[[noreturn]] void throw_bad_result_access();

// Either a T or an Error. Asking for the one that is not there is a bug, and throws logic_error.
// It is a union because std::variant costs the compiler a tenth of a second for each T and file.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : value_(std::move(value)), ok_(true) {}
  Result(Error error) : error_(std::move(error)), ok_(false) {}
  Result(const Result& other) requires std::is_copy_constructible_v<T> { construct(other); }
  Result(Result&& other) noexcept { construct(std::move(other)); }
  Result& operator=(Result other) noexcept {
    destroy();
    construct(std::move(other));
    return *this;
  }
  ~Result() { destroy(); }

  bool ok() const { return ok_; }
  explicit operator bool() const { return ok(); }
  T& value() & { return const_cast<T&>(std::as_const(*this).value()); }
  const T& value() const& {
    if (!ok_) throw_bad_result_access();
    return value_;
  }
  T&& value() && { return std::move(value()); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(value()); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }
  Error& error() & { return const_cast<Error&>(std::as_const(*this).error()); }
  const Error& error() const& {
    if (ok_) throw_bad_result_access();
    return error_;
  }
  Error&& error() && { return std::move(error()); }

 private:
  template <class Other>
  void construct(Other&& other) {
    ok_ = other.ok_;
    if (ok_) {
      ::new (&value_) T(std::forward<Other>(other).value_);
    } else {
      ::new (&error_) Error(std::forward<Other>(other).error_);
    }
  }
  void destroy() {
    if (ok_) {
      value_.~T();
    } else {
      error_.~Error();
    }
  }

  union {
    T value_;
    Error error_;
  };
  bool ok_;
};

template <>
class [[nodiscard]] Result<void> {
 public:
  Result() = default;
  Result(Error error) : error_(std::move(error)) {}

  bool ok() const { return !error_; }
  explicit operator bool() const { return ok(); }
  Error& error() & { return *error_; }
  const Error& error() const& { return *error_; }
  Error&& error() && { return *std::move(error_); }

 private:
  std::optional<Error> error_;
};

using Status = Result<void>;

}  // namespace kubus
