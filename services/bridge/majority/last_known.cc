#include "services/bridge/majority/last_known.h"

#include "bus/kit/requests.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/bridge/sinks/rights_check.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::bridge {

struct LastKnown::Listing {
  std::vector<const schema::KindInfo*> kinds;  // that remain
  kit::Client::Done<Objects> done;
  Objects objects = {};
};

struct LastKnown::Checking {
  kit::Client::Done<Recipients> done;
  Recipients unchecked = {}, permitted = {};
};

void LastKnown::call(wire::RequestT request, kit::Client::Done<kit::Answer> done) {
  request.dry_run = true;  // without a majority, the store refuses this process all other requests
  client_.call(std::move(request), lifetime_.bind(std::move(done)));
}

void LastKnown::list(std::vector<const schema::KindInfo*> kinds, kit::Client::Done<Objects> done) {
  list_next(std::make_shared<Listing>(Listing{std::move(kinds), std::move(done)}), "");
}

void LastKnown::list_next(const std::shared_ptr<Listing>& listing, const std::string& token) {
  wire::RequestT request = kit::request_for(wire::Verb::List, {listing->kinds.back(), "", ""});
  request.operations[0]->continue_token = token;
  call(std::move(request), [this, listing](const Result<kit::Answer>& answer) {
    Status listed = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    if (!listed) return listing->done(listed.error());
    for (const auto* item : Elements(answer->outcome().items())) {
      auto object = inquiry::object_in(*answer, *listing->kinds.back(), item->bytes());
      if (!object) return listing->done(object.error());
      listing->objects.push_back(*std::move(object));
    }
    std::string next = string_of(answer->outcome().continue_token());
    if (next.empty()) listing->kinds.pop_back();
    if (listing->kinds.empty()) return listing->done(std::move(listing->objects));
    list_next(listing, next);
  });
}

void LastKnown::read_recipients(kit::Client::Done<Recipients> done) {
  list({&subscriptions::kind()}, [this, done = std::move(done)](const Result<Objects>& all) {
    if (!all) return done(all.error());
    auto checking = std::make_shared<Checking>(Checking{done});
    for (const Object& one : *all) {
      boost::json::value spec = codec::part_to_value(one.kind(), one.bytes(), "spec");
      if (spec.is_object() && subscriptions::reports_cluster_problems(spec.get_object()))
        checking->unchecked.push_back({one, spec.get_object(), {}});
    }
    check_next(checking);
  });
}

void LastKnown::check_next(const std::shared_ptr<Checking>& checking) {
  if (checking->unchecked.empty()) return checking->done(std::move(checking->permitted));
  call(rights_request(checking->unchecked.back().subscription),
       [this, checking](const Result<kit::Answer>& answer) {
         if (!answer) return checking->done(answer.error());
         Recipient& recipient = checking->unchecked.back();
         if (auto secret = secret_if_permitted(recipient.subscription, *answer)) {
           recipient.secret = *std::move(secret);
           checking->permitted.push_back(std::move(recipient));
         } else if (secret.error().code == Code::kConflict ||
                    secret.error().code == Code::kUnavailable) {
           return checking->done(secret.error());
         }
         checking->unchecked.pop_back();
         check_next(checking);
       });
}

}  // namespace kubus::bridge
