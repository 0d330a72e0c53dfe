class PagesController < ActionController::Base
  def home = render(plain: "shop")
  def address = render(plain: request.remote_ip)
  def link = render(plain: "#{request.base_url}/ticket")
  def local = head(request.local? ? :ok : :forbidden)

  # Thruster sends the file, if Rails' header reaches it.
  def download = head(:ok, x_sendfile: Rails.public_path.join("invoice.txt").to_s)
end
