// What snippets and some annotations do with a request, as a flat list of steps. Pure data.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

namespace kubus::nginx {

// A part of a text: literal, or a variable.
struct Piece {
  enum class Kind : uint8_t {
    kText,
    kScheme,
    kHost,
    kHostAndPort,
    kUri,
    kEscapedUri,
    kMethod,  // the last that the URLs of annotations may have
    kPath,    // tests read it decoded, and texts get it as the client has sent it
    kQuery,
    kQueryMark,  // `text` if there is a query
    kClient,
    // `text` is the name, of letters, digits, '-' and '_'.
    kHeader,
    kCookie,
    kParameter,
    kAuthHeader,  // in the answer of auth-url
    kVariable,    // of the script
    kGroup,       // "1" to "9", of the last kCapture
  };
  Kind kind = Kind::kText;
  std::string text;
  friend auto operator<=>(const Piece&, const Piece&) = default;
};
using Template = std::vector<Piece>;

struct Test {
  enum class Kind : uint8_t { kEquals, kPrefix, kPattern, kNetwork };
  Piece subject;
  Kind kind = Kind::kEquals;
  std::string value;  // a pattern may match anywhere, and may be invalid
  bool negated = false;
  friend bool operator==(const Test&, const Test&) = default;
};

// nginx's status for closing the connection without an answer.
constexpr int kNoAnswer = 444;

struct Step {
  enum class Kind : uint8_t {
    // These run in order, before authentication.
    kSet,          // the variable `name`
    kCapture,      // the groups of the last test
    kAnswer,       // with `status`, the content type `name` and the body `text`
    kRedirect,     // with `status` to `text`
    kRewrite,      // the backend gets the path and query `text`
    kInputHeader,  // like kRequestHeader, but auth-url gets it too
    // These run afterwards, and change the header `name`. An empty `text` adds no header.
    kRequestHeader,
    kHideHeader,  // of the backend's response
    kSetHeader,
    kAddHeader,
    kAddHeaderOnSuccess,
  };
  Kind kind = Kind::kSet;
  std::vector<Test> tests;  // all must hold
  std::string name;
  Template text;
  int status = 0;
  friend bool operator==(const Step&, const Step&) = default;
};
// Only the bodies of answers can have control characters.
using Script = std::vector<Step>;

}  // namespace kubus::nginx
