# A payment is one run of the webhook's handler.
class Payment < ActiveRecord::Base
end
