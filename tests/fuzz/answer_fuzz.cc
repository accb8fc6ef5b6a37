// What one program sends to another, after a line that names it: the answer of an "admission" or a
// "conversion" webhook, a "question" about the outline, a "page" of a list, which is packed and
// then edited: "TEXT\0EDITS". Webhooks must not change what they may not.
#include <boost/json/parse.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/writer/packed_text.h"
#include "services/gateway/custom/conversions.h"
#include "services/history/outline/question.h"
#include "services/store/admission/webhooks/webhook_answer.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;
namespace json = boost::json;

const json::value& sent_object() {
  static const json::value kObject = json::parse(
      R"({"apiVersion":"a.b/v1","kind":"A","metadata":{"name":"n","uid":"u"},"spec":{"l":[1,2]}})");
  return kObject;
}

void check_admission(std::string_view body, std::string_view version, store::Phase phase) {
  auto decision = store::read_webhook_answer({"w", "u", version, phase, sent_object()}, body);
  KUBUS_CHECK(valid_utf8(decision ? "" : decision.error().message));
  if (!decision) return;
  if (decision->denial) KUBUS_CHECK(valid_utf8(decision->denial->message));
  if (decision->denial || phase == store::Phase::kValidate) KUBUS_CHECK(decision->object.is_null());
  for (const std::string& warning : decision->warnings) KUBUS_CHECK(valid_utf8(warning));
}

void check_conversion(std::string_view body) {
  json::object request{{"uid", "u"}, {"desiredAPIVersion", "a.b/v2"}};
  request["objects"].emplace_array().push_back(sent_object());
  json::object review{{"apiVersion", "apiextensions.k8s.io/v1"},
                      {"kind", "ConversionReview"},
                      {"request", request}};
  auto objects = gateway::converted_in(reach::Answer{200, {}, std::string(body)}, review);
  if (!objects) return;
  KUBUS_CHECK(objects->size() == 1 && text_in(objects->front(), "apiVersion") == "a.b/v2");
  json::object metadata = object_in(objects->front(), "metadata");
  for (const char* field : {"labels", "annotations"}) metadata.erase(field);
  KUBUS_CHECK(metadata == object_in(sent_object(), "metadata"));
}

void check_page(fuzz::Input in) {
  std::string plain = "{" + std::string(in.until('\0')), packed = plain;
  writer::pack_text(0, &packed);
  Buffer bytes(packed.begin(), packed.end());
  fuzz::edit(&bytes, in.rest());
  auto text = writer::unpack_text(Payload(std::move(bytes)));
  KUBUS_CHECK(!in.empty() || (text && as_text(text->view()) == plain));
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fuzz::Input in(data, size);
  std::string_view what = in.line();
  if (what == "admission") {
    for (const char* version : {"v1", "v1beta1"}) {
      check_admission(in.rest(), version, store::Phase::kMutate);
      check_admission(in.rest(), version, store::Phase::kValidate);
    }
  } else if (what == "conversion") {
    check_conversion(in.rest());
  } else if (what == "page") {
    check_page(in);
  } else if (auto question = outline::Question::parse(in.rest())) {
    KUBUS_CHECK(question->limit <= outline::kMaxListed && question->buckets > 0);
  }
  return 0;
}
