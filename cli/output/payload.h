// Decodes payloads of the bus to JSON. Verifies them first. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::cli {

enum class Form : uint8_t { kEvent, kHead, kRequest, kReplies, kCommand, kText };

// Parses "event", "head", "request", "replies", "command" or "text".
Result<Form> parse_form(std::string_view word);
// Returns the form of the payloads on that subject; nullopt: it varies.
std::optional<Form> form_of(std::string_view subject);

class PayloadReader {
 public:
  // Omits the bodies of confidential kinds unless `with_secrets`.
  PayloadReader(bool with_secrets, const schema::Registry& kinds)
      : with_secrets_(with_secrets), kinds_(kinds) {}

  // Sets the kind of the objects in replies, which don't name it. The reader knows it for replies
  // to requests that it has read.
  void assume_kind(const schema::KindInfo* kind) { assumed_ = kind; }

  // Returns an object with one member, named after the form: {"event":{…}}. Without a form it tries
  // each. kBadRequest: the payload has another form.
  Result<boost::json::object> read(std::optional<Form> form, ByteView payload);

 private:
  std::optional<boost::json::object> as(Form form, ByteView payload);
  std::optional<boost::json::value> as_event(ByteView payload) const;
  std::optional<boost::json::value> as_request(ByteView payload);
  std::optional<boost::json::value> as_replies(ByteView payload) const;

  bool with_secrets_;
  const schema::Registry& kinds_;
  const schema::KindInfo* assumed_ = nullptr;
  // The kinds of each request's operations, by request id.
  std::map<std::string, std::vector<const schema::KindInfo*>, std::less<>> asked_;
};

// Decodes text: "hex" (ignores spaces and 0x), "base64" or "" (returns the bytes).
Result<Buffer> bytes_of(std::string_view text, std::string_view encoding);

}  // namespace kubus::cli
