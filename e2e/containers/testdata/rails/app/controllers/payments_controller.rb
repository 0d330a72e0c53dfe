class PaymentsController < ActionController::Base
  skip_forgery_protection

  def index = render(json: Payment.pluck(:event))
  def show = render(json: Payment.where(event: params[:id]).count)

  def create
    if params[:slow]
      FileUtils.touch("storage/started")
      sleep 0.1 until File.exist?("storage/finish")
    end
    Payment.create!(event: params[:id])
    render json: { received: true }
  end
end
