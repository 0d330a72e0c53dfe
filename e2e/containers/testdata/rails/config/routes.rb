Rails.application.routes.draw do
  root "pages#home"
  get "up" => "rails/health#show"
  get "account" => redirect("/login")
  %w[address link local download].each { |page| get page => "pages##{page}" }
  resources :payments, only: %i[index show]
  post "stripe/webhook" => "payments#create"
  post "github/webhook" => "payments#create"
end
