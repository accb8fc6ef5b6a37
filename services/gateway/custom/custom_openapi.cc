#include "services/gateway/custom/custom_openapi.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "services/gateway/api/answers.h"

namespace kubus::gateway {
namespace {

constexpr auto kKeepDocument = std::chrono::seconds(30);

}  // namespace

struct CustomOpenApi::Document {
  std::string key, tag;
  OpenApiForm form = OpenApiForm::kV3;
  std::vector<const schema::KindInfo*> kinds;
  std::map<uint16_t, Object> definitions;
  std::string text;  // empty until it is written
  std::vector<std::shared_ptr<Exchange>> waiting;
  std::unique_ptr<bus::Timer> expiry;
  std::vector<std::string> foreign;
};

bool CustomOpenApi::answer(const std::shared_ptr<Exchange>& exchange,
                           std::vector<std::string> foreign) {
  std::optional<OpenApiRequest> wanted = openapi_request(exchange->request());
  if (!wanted) return false;
  std::vector<const schema::KindInfo*> kinds = kinds_below(wanted->prefix, ports_.kinds);
  if (foreign.empty() &&
      std::ranges::none_of(kinds, [](const auto* kind) { return kind->custom != nullptr; }))
    return false;
  int form = static_cast<int>(wanted->form);
  std::string digest = builtin_.digest(wanted->prefix, kinds);
  for (const std::string& text : foreign)
    digest += fmt::format(".{}", std::hash<std::string>()(text));
  std::string tag = fmt::format(R"("{}-{}")", digest, form);
  if (exchange->request().header("if-none-match") == tag) {
    answer_cacheable(*exchange, "", "", tag);
    return true;
  }
  std::string key = fmt::format("{}:{}", form, wanted->prefix);
  std::shared_ptr<Document>& document = documents_[key];
  if (!document || document->tag != tag) {
    document = std::make_shared<Document>();
    *document = {key, tag,        wanted->form, std::move(kinds),  {},
                 "",  {exchange}, nullptr,      std::move(foreign)};
    read_next(document);
  } else if (document->text.empty()) {
    document->waiting.push_back(exchange);
  } else {
    answer_cacheable(*exchange, content_type_of(document->form), document->text, tag);
  }
  return true;
}

void CustomOpenApi::read_next(const std::shared_ptr<Document>& document) {
  auto next = std::ranges::find_if(document->kinds, [&](const schema::KindInfo* kind) {
    return kind->custom && !document->definitions.contains(kind->number);
  });
  if (next == document->kinds.end()) return write(document);
  definitions_.read(**next, [this, document, number = (*next)->number](Result<Object> found) {
    if (found) {
      document->definitions[number] = *std::move(found);
      return read_next(document);
    }
    std::erase_if(documents_, [&](const auto& entry) { return entry.second == document; });
    for (const auto& exchange : document->waiting) answer_error(*exchange, found.error());
  });
}

void CustomOpenApi::write(const std::shared_ptr<Document>& document) {
  auto text = std::make_shared<std::string>();
  auto job = [text, form = document->form, kinds = document->kinds,
              definitions = std::exchange(document->definitions, {}),
              foreign = std::move(document->foreign)] {
    *text = write_openapi(form, kinds, definitions, foreign);
  };
  ports_.workers.run("openapi", std::move(job), lifetime_.bind([this, document, text] {
    document->text = std::move(*text);
    for (const auto& exchange : std::exchange(document->waiting, {}))
      answer_cacheable(*exchange, content_type_of(document->form), document->text, document->tag);
    document->expiry = ports_.clock.after(
        kKeepDocument, [this, key = document->key] { documents_.erase(std::string(key)); });
  }));
}

}  // namespace kubus::gateway
